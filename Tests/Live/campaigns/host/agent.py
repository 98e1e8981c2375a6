"""Runs in the guest, and executes one shell script for each connection. usage: agent.py ADDRESS PORT"""

import os
import socketserver
import subprocess
import sys

ENVIRONMENT = {"PATH": os.environ["PATH"], "HOME": "/root", "LANG": "C.UTF-8", "DEBIAN_FRONTEND": "noninteractive"}


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        # With a file instead of a pipe, a background process cannot delay the reply.
        with open(os.memfd_create("output"), "w+b") as output:
            status = subprocess.call(["bash", "-ec", self.rfile.read()], stdin=subprocess.DEVNULL, stdout=output,
                                     stderr=output, cwd="/root", env=ENVIRONMENT)
            output.seek(0)
            self.wfile.write(b"%d\n" % status + output.read())


if __name__ == "__main__":
    socketserver.ThreadingTCPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
