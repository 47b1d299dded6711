# Every board reports its temperature to an MQTT broker at port 1883, which is open to the LAN.
#   mosquitto_sub -h NODE -v -t 'boards/#'
services:
  broker:
    image: eclipse-mosquitto:2
    ports: ["1883:1883"]
    configs:
      - {source: mosquitto, target: /mosquitto/config/mosquitto.conf}

  reporter:
    image: eclipse-mosquitto:2
    init: true
    environment:
      BOARD: "{{.Node.Hostname}}"
    entrypoint: [sh, -c]
    command:
      - |
        while true; do
          value=$$(cat /sys/class/thermal/thermal_zone0/temp || echo unknown)
          mosquitto_pub -h broker -r -t "boards/$$BOARD/temperature" -m "$$value"
          sleep ${INTERVAL:-5}
        done
    logging:
      options: {max-size: 100k}
    deploy:
      mode: global
      resources:
        limits: {memory: 32M}

configs:
  mosquitto:
    file: ./mosquitto.conf
