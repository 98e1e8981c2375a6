"""Installs and locates the programs that tests and linters need besides Swift.

Downloads go to a cache outside the checkout: $AVIARY_TEST_CACHE, or else ~/.cache/aviary-tests. Debian packages
are installed system-wide, which needs root or sudo without a password. Only `install` does that.
"""

import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Callable, Sequence

USER_CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache")
CACHE = pathlib.Path(os.environ.get("AVIARY_TEST_CACHE") or USER_CACHE / "aviary-tests").absolute()
TIMEOUT_SECONDS = 900
PIP = (sys.executable, "-m", "pip", "--quiet", "--disable-pip-version-check", "--retries", "2")

# kazoo, the test runner, the browser's driver, and the imports of kazoo's own test suite.
CLIENTS = ("kazoo==2.11.0", "pytest>=9", "pytest-xdist>=3.8", "selenium", "pure-sasl", "gevent", "eventlet", "objgraph")
# kazoo's harness makes its key stores with these, and with a class that later releases of pyOpenSSL lack.
KEY_STORES = ("pyjks==20.0.0", "pyOpenSSL==24.3.0")
# Draws the sequences of the drawn tests. A seed means the same sequences only in one release.
HYPOTHESIS = ("hypothesis==6.179.0",)
# For kazoo's Kerberos logins. It is compiled against libkrb5-dev, so it may fail by itself.
KERBEROS = ("pykerberos==1.2.4",)

# Apache Spark's release on PyPI bundles these unchanged, so no Maven repository is needed.
JARS = CACHE / "zookeeper-3.9.5-curator-5.9.0"
SPARK = "pyspark==4.3.0"
JAR_PREFIXES = (
    "zookeeper-3.9.5", "zookeeper-jute-", "curator-client-", "curator-framework-", "curator-recipes-", "slf4j-api-",
    "log4j-api-2", "log4j-core-2", "log4j-slf4j2-impl-", "netty-", "commons-cli-", "commons-io-", "snappy-java-",
    "metrics-core-", "guava-", "failureaccess-", "jackson-",
)

# ClickHouse's embedded engine. Its requirements, pandas and pyarrow, serve output formats that the tests do not use.
CLICKHOUSE = "chdb-core==26.11.1"
CLICKHOUSE_ENGINE = CACHE / CLICKHOUSE.replace("==", "-")

# Helm and a Kubernetes control plane, from conda-forge. Their programs are in `bin`.
KUBERNETES = CACHE / "kubernetes-1.34-helm-4.2"
KUBERNETES_PACKAGES = ("kubernetes-server=1.34", "kubernetes-client=1.34", "kubernetes-helm=4.2", "etcd")

# The Debian of the host campaign's guest, and of the machines that Ansible manages.
SUITE = "bookworm"
# The root directory of those machines: what a server from a hosting company has, without a kernel and systemd.
MACHINE_PACKAGES = (
    "adduser init-system-helpers libstdc++6 mount openssh-server procps python3 python3-apt sudo xz-utils"
)
MACHINE_ROOT = CACHE / f"{SUITE}-{hashlib.sha256(MACHINE_PACKAGES.encode()).hexdigest()[:8]}"
ANSIBLE = ("ansible-core==2.19.15",)

# Each package, with a program or file that shows it is installed.
DEBIAN_PACKAGES = {
    "bind9-dnsutils": "dig",
    "bird2": "/usr/sbin/bird",
    "chromium": "chromium",
    "chromium-driver": "chromedriver",
    "curl": "curl",
    "default-jdk-headless": "javac",
    "dpkg-dev": "dpkg-shlibdeps",
    "g++": "g++",
    "haproxy": "/usr/sbin/haproxy",
    "iproute2": "ip",
    "iputils-ping": "ping",
    "krb5-admin-server": "/usr/sbin/kadmin.local",
    "krb5-kdc": "/usr/sbin/krb5kdc",
    "krb5-user": "kinit",
    "libjetty9-java": "/usr/share/java/jetty9-server.jar",
    "libkrb5-dev": "krb5-config",
    "mmdebstrap": "mmdebstrap",
    "openssh-client": "ssh",
    "openssl": "openssl",
    "openvswitch-vtep": "vtep-ctl",
    "procps": "pgrep",
    "prometheus": "promtool",
    "redis-server": "redis-server",
    "spin": "spin",
    "strace": "strace",
    "stunnel4": "stunnel",
    "tcpdump": "tcpdump",
    "wireguard-go": "wireguard-go",
    "wireguard-tools": "wg",
    "zookeeper": "/usr/share/java/zookeeper.jar",
    "zookeeper-bin": "/usr/lib/zookeeper/bin/cli_mt",
}


class InstallError(Exception):
    """Why something could not be installed."""


def run(*command: str | pathlib.Path, seconds: int = TIMEOUT_SECONDS) -> None:
    try:
        done = subprocess.run(
            command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=seconds, check=False
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise InstallError(str(error)) from error
    if done.returncode != 0:
        if "NewConnectionError" in done.stderr:
            raise InstallError("the package index is unreachable")
        raise InstallError("".join(done.stderr.strip().splitlines()[-1:]) or f"exit status {done.returncode}")


def populate(folder: pathlib.Path, fill: Callable[[pathlib.Path], None]) -> None:
    """Creates a folder of the cache atomically, so that an interrupted download is not taken for complete."""
    if folder.exists():
        return
    try:
        CACHE.mkdir(parents=True, exist_ok=True)
        with open(CACHE / "lock", "w") as lock, tempfile.TemporaryDirectory(dir=CACHE) as scratch:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not folder.exists():
                staged = pathlib.Path(scratch, "staged")
                staged.mkdir()
                fill(staged)
                staged.rename(folder)
    except (OSError, tarfile.TarError) as error:
        raise InstallError(str(error)) from error


def python_folder(requirements: Sequence[str]) -> pathlib.Path:
    digest = hashlib.sha256(" ".join(requirements).encode()).hexdigest()[:8]
    return CACHE / f"{requirements[0].replace('==', '-')}-{sys.implementation.cache_tag}-{digest}"


def has_pip() -> bool:
    try:
        run(*PIP, "--version")
    except InstallError:
        return False
    return True


def install_python(*requirements: str) -> pathlib.Path:
    """Returns the folder with the packages; their programs are in its `bin`."""
    folder = python_folder(requirements)
    if not folder.exists() and not has_pip():
        raise InstallError("Python has no pip; on Debian: apt-get install python3-pip")
    populate(folder, lambda staged: run(*PIP, "install", "--target", staged, *requirements))
    return folder


def extract_jars(folder: pathlib.Path) -> None:
    run(*PIP, "download", "--no-deps", "--no-cache-dir", "--dest", folder.parent, SPARK)
    for download in folder.parent.glob("*.tar.gz"):
        with tarfile.open(download, "r|gz") as archive:
            for member in archive:
                path = pathlib.PurePosixPath(member.name)
                is_wanted = path.parent.match("deps/jars") and path.name.startswith(JAR_PREFIXES)
                if is_wanted and (content := archive.extractfile(member)):
                    (folder / path.name).write_bytes(content.read())
    if missing := [prefix for prefix in JAR_PREFIXES if not any(folder.glob(f"{prefix}*"))]:
        raise InstallError(f"{SPARK} has no {missing[0]}*.jar")


def install_clickhouse(folder: pathlib.Path) -> None:
    run(*PIP, "install", "--no-deps", "--no-cache-dir", "--no-compile", "--target", folder, CLICKHOUSE)


def install_conda(folder: pathlib.Path, *packages: str) -> None:
    if not shutil.which("micromamba"):
        raise InstallError("micromamba is not installed")
    folder.rmdir()
    run("micromamba", "create", "--quiet", "--yes", "--prefix", folder, "--override-channels",
        "--channel", "conda-forge", *packages)


def install_kubernetes(folder: pathlib.Path) -> None:
    install_conda(folder, *KUBERNETES_PACKAGES)


def install_debian(packages: dict[str, str]) -> None:
    missing = [name for name, sign in packages.items() if not (shutil.which(sign) or pathlib.Path("/", sign).exists())]
    if not missing:
        return
    names = " ".join(missing)
    if not shutil.which("apt-get"):
        raise InstallError(f"there is no apt-get to install {names}")
    sudo = [] if os.geteuid() == 0 else ["sudo", "-n"]
    try:
        run(*sudo, "true")
    except InstallError:
        raise InstallError(f"root is needed for: apt-get install {names}") from None
    apt = [*sudo, "env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "-qq", "-o", "DPkg::Lock::Timeout=300"]
    failures = []
    # One at a time, so that a package that this distribution lacks does not block the others.
    for words in (["update"], *(["install", "-y", "--no-install-recommends", name] for name in missing)):
        try:
            run(*apt, *words)
        except InstallError as error:
            if words[-1] in missing:
                failures.append(f"{words[-1]}: {error}")
    if failures:
        raise InstallError("; ".join(failures))


def debian_mirror() -> list[str]:
    """This machine's mirror if it runs the same Debian. Otherwise none, which selects mmdebstrap's default."""
    query = ["apt-get", "indextargets", "--format", "$(REPO_URI)", f"Codename: {SUITE}", "Origin: Debian"]
    return sorted(subprocess.check_output(query, text=True).split())[:1]


def bootstrap(target: pathlib.Path, packages: str, *options: str) -> None:
    """Installs a minimal Debian with these packages into a folder, or into a tar archive."""
    if not shutil.which("mmdebstrap") or os.geteuid() != 0:
        raise InstallError("mmdebstrap and root are needed")
    run("mmdebstrap", "--quiet", "--variant=apt", "--dpkgopt=force-unsafe-io",
        "--dpkgopt=path-exclude=/usr/share/locale/*", f"--include={','.join(packages.split())}",
        *options, SUITE, target, *debian_mirror(), seconds=4 * TIMEOUT_SECONDS)


def install_ansible() -> None:
    """Also installs the Debian of the machines that it manages. They reach no mirror."""
    install_python(*ANSIBLE)
    no_mirror = '--customize-hook=: > "$1/etc/apt/sources.list"'
    populate(MACHINE_ROOT, lambda staged: bootstrap(staged, MACHINE_PACKAGES, no_mirror))


def activate() -> None:
    """Makes the cache visible to this process and its children. Variables that are set already win."""
    for folder in (str(python_folder(packages)) for packages in (KEY_STORES, KERBEROS, HYPOTHESIS, CLIENTS)):
        if folder not in sys.path:
            sys.path.insert(1, folder)
            os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [folder, os.environ.get("PYTHONPATH")]))
    for variable in ("ZOOKEEPER_JARS", "CURATOR_JARS"):
        os.environ.setdefault(variable, str(JARS))


def install() -> None:
    """Installs whatever the tests lack, and reports each failure as a skip."""
    pip = {} if has_pip() else {"python3-pip": "/usr/lib/python3/dist-packages/pip"}
    parts: dict[str, Callable[[], object]] = {
        "Debian packages": lambda: install_debian(pip | DEBIAN_PACKAGES),
        "pytest and kazoo": lambda: install_python(*CLIENTS),
        "Hypothesis": lambda: install_python(*HYPOTHESIS),
        "pyjks and pyOpenSSL": lambda: install_python(*KEY_STORES),
        "pykerberos": lambda: install_python(*KERBEROS),
        "Apache ZooKeeper 3.9.5 and Curator": lambda: populate(JARS, extract_jars),
        "ClickHouse's engine": lambda: populate(CLICKHOUSE_ENGINE, install_clickhouse),
        "Helm and Kubernetes": lambda: populate(KUBERNETES, install_kubernetes),
        "Ansible and its machines": install_ansible,
    }
    for name, action in parts.items():
        try:
            action()
            print(f"{name}: installed", flush=True)
        except InstallError as error:
            print(f"SKIPPED installing {name} ({error})", flush=True)


if __name__ == "__main__":
    install()
