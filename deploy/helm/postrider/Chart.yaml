apiVersion: v2
name: postrider
description: Relays for the transactional outbox Postrider
type: application
# A release sets both from its tag.
version: 0.9.0
appVersion: v0.9.0
# The spread of the relays and their disruption budget use fields of this version.
kubeVersion: ">=1.27.0-0"
