# The boards whose edgeswarm.conf has `metrics-addr = 0.0.0.0:9323`. List all managers, because any of them may lead.
# For example: targets: ["192.168.1.10:9323", "192.168.1.11:9323"]
- targets: []
