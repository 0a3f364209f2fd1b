# The values from which postrider.yaml is made, together with migration.inRelay. To write that file again, run:
#
#   go test ./test/program/deploy -run TestPlainManifests -update
image: {repository: registry.example/postrider}
database: {existingSecret: postrider-database}
settings:
  routes:
    - {name: orders, topics: [orders], to: "kafka://kafka.example:9092/orders"}
