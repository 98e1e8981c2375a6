# Three members on one machine, for development and tests: see docs/install.md. In this directory, run:
#   docker compose up --wait
# Clients connect to 127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183.
name: aviary

x-settings: &settings
  ZOO_SERVERS: server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181 server.3=zoo3:2888:3888;2181
  # The read-only four letter words that `aviary doctor` uses.
  ZOO_4LW_COMMANDS_WHITELIST: srvr,ruok,mntr,conf,cons,dirs,hash,load

x-member: &member
  # zoo1 builds it if it is missing. No registry has it.
  image: aviary
  pull_policy: never
  restart: unless-stopped
  user: "1000:1000"
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # Without a limit, each member would count on all of the machine's memory.
  mem_limit: 1g
  # Unlike the image's own check, this one passes only while the member serves.
  healthcheck:
    test: [CMD, zkServer.sh, status]
    interval: 10s
    start_period: 2m

services:
  zoo1:
    <<: *member
    build: {context: .., dockerfile: Packaging/Containerfile}
    environment: {<<: *settings, ZOO_MY_ID: "1"}
    ports: ["127.0.0.1:2181:2181"]
    volumes: ["data1:/data", "log1:/datalog"]
  zoo2:
    <<: *member
    environment: {<<: *settings, ZOO_MY_ID: "2"}
    ports: ["127.0.0.1:2182:2181"]
    volumes: ["data2:/data", "log2:/datalog"]
  zoo3:
    <<: *member
    environment: {<<: *settings, ZOO_MY_ID: "3"}
    ports: ["127.0.0.1:2183:2181"]
    volumes: ["data3:/data", "log3:/datalog"]

volumes:
  data1:
  data2:
  data3:
  log1:
  log2:
  log3:
