"""Debian's Prometheus, with the manual's alert rules and dashboard."""

import json
import re
import subprocess
import time
import urllib.parse

import harness
from harness import admin

DOCS = harness.ROOT / "docs"
UNITS = {"m": 60, "h": 3600, "d": 86400}


def accelerated(rules, speed):
    """The rules with each `for` and each range divided by `speed`."""
    return re.sub(r"(for: |\[)(\d+)([dhm])\b",
                  lambda found: f"{found[1]}{max(1, int(found[2]) * UNITS[found[3]] // speed)}s", rules)


class Prometheus:
    """Scrapes the targets every second."""

    def __init__(self, folder, targets, rules, job="zookeeper"):
        self.job, self.api = job, admin.Admin(harness.free_port())
        (folder / "rules.yml").write_text(rules)
        # JSON is YAML.
        (folder / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"}, "rule_files": ["rules.yml"],
            "scrape_configs": [{"job_name": job, "static_configs": [{"targets": targets}]}]}))
        with (folder / "prometheus.log").open("wb") as log:
            self.process = subprocess.Popen(
                ["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=prometheus",
                 f"--web.listen-address=127.0.0.1:{self.api.port}"], stdout=log, stderr=log, cwd=folder)

    def stop(self):
        self.process.kill()
        self.process.wait()

    def ask(self, route, **arguments):
        status, _, body = self.api.ask(f"/api/v1/{route}?{urllib.parse.urlencode(arguments)}")
        if status == 503:
            return []
        answer = json.loads(body)
        assert answer["status"] == "success", f"{arguments}: {answer}"
        return answer["data"]["result"]

    def query(self, text):
        """The current samples, without those that are not numbers."""
        return [row for row in self.ask("query", query=text) if row["value"][1] != "NaN"]

    def alerts(self, query='ALERTS{alertstate="firing"}'):
        return {row["metric"]["alertname"] for row in self.query(query)}

    def shown(self, panel):
        """The number in a stat panel; None if it shows no data."""
        (target,) = panel["targets"]
        query = target["expr"].replace("$job", self.job)
        if target.get("instant"):
            return next((float(row["value"][1]) for row in self.query(query)), None)
        rows = self.ask("query_range", query=query, start=time.time() - 3600, end=time.time(), step=1)
        return next((float(row["values"][-1][1]) for row in rows), None)
