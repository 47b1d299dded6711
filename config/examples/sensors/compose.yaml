# Every board reports its temperature to an MQTT broker at port 1883, which is open to the LAN. So does a meter that
# writes lines to a USB serial port, on whichever board it is plugged into. Docker's client cannot deploy this file.
#   edgeswarm swarm update --floating-addr 192.168.1.50/24     # a free address in the boards' network
#   edgeswarm device ls                                        # shows the meter's by-id name
#   METER=/dev/serial/by-id/usb-… edgeswarm stack deploy -c compose.yaml sensors
#   mosquitto_sub -h 192.168.1.50 -v -t '#'
x-edgeswarm: {defaults: compose}
services:
  broker:
    image: eclipse-mosquitto:2
    ports: ["1883:1883"]
    volumes:
      - ./mosquitto.conf:/mosquitto/config/mosquitto.conf:ro  # travels with the stack
    healthcheck:
      test: [CMD, mosquitto_pub, -h, 127.0.0.1, -t, health, -n]
      interval: 5s

  reporter:
    image: eclipse-mosquitto:2
    init: true
    depends_on: [broker]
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

  meter:
    image: eclipse-mosquitto:2
    init: true
    depends_on:
      broker: {condition: service_healthy}
    devices: ["${METER:?set it to the by-id name of the meter}:/meter"]
    entrypoint: [sh, -ec]
    command:
      - |
        stty -F /meter ${BAUD:-9600} -echo
        exec mosquitto_pub -h broker -r -t meter/reading -l </meter

  # Keeps the reading of midnight. To do that now: edgeswarm service run sensors_midnight
  midnight:
    image: eclipse-mosquitto:2
    entrypoint: [sh, -ec]
    command:
      - |
        value=$$(mosquitto_sub -h broker -t meter/reading -C 1 -W 60)
        mosquitto_pub -h broker -r -t meter/midnight -m "$$value"
    restart: "no"
    deploy:
      mode: replicated-job
      labels:
        edgeswarm.schedule: "0 0 * * *"
        edgeswarm.schedule.timezone: Europe/Berlin
