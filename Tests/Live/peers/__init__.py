"""Programs that tests start beside a server: clients in other languages, and a proxy."""

import hashlib
import pathlib

import harness

FOLDER = pathlib.Path(__file__).resolve().parent


def java_class(name: str, jars: str) -> list[str]:
    """The arguments with which `java` runs one of these programs. It is compiled once, into the tests' cache."""
    source, libraries = FOLDER / f"{name}.java", f"{jars}/*"
    key = repr((source.read_bytes(), sorted(pathlib.Path(jars).glob("*.jar"))))
    classes = harness.dependencies.CACHE / f"{name}-{hashlib.sha256(key.encode()).hexdigest()[:16]}"

    def compile_into(folder: pathlib.Path) -> None:
        options = [*(f"-J{flag}" for flag in harness.QUICK_JVM), "-encoding", "UTF-8", "-proc:none"]
        harness.dependencies.run("javac", *options, "-cp", libraries, "-d", folder, source)

    harness.dependencies.populate(classes, compile_into)
    return [*harness.options.java_flags(), "-cp", f"{classes}:{libraries}", name]
