# Thin names for the scripts; each can be run by itself.
.PHONY: build run check format test test-all sanitize crash torture fuzz simulate bench

build:
	Scripts/build

run: build
	.build/release/aviary server

check:
	Scripts/check

format:
	Scripts/format

test:
	Scripts/test

test-all:
	Scripts/test --all

sanitize:
	Scripts/sanitize address
	Scripts/sanitize thread

crash:
	Scripts/campaign crash-test

torture:
	Scripts/campaign torture

fuzz:
	Scripts/fuzz

simulate: build
	.build/release/aviary simulate --seed $(or $(SEED),1) --count $(or $(COUNT),1)

bench:
	Scripts/bench
