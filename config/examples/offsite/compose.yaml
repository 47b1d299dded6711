# Copies the files of `edgeswarm backup schedule` off the site (docs/guide/data/backup.md). It needs the secret rclone.conf with a
# remote named offsite, and BACKUP_NODE and BACKUP_DIR as in the schedule. To run it now:
#   edgeswarm service run offsite_copy
x-edgeswarm: {defaults: compose}
services:
  copy:
    image: rclone/rclone:1
    # Not `sync`: without its disk the directory is empty, and sync would delete the copies, too.
    entrypoint: [rclone, copy, --config, /run/secrets/rclone.conf, --include, "/edgeswarm-*.backup", --immutable, --verbose]
    # The oldest file goes first, so that a base arrives before the files that need it.
    command: [--check-first, --order-by, name, --transfers, "1", /backups, "offsite:${REMOTE_DIR:-edgeswarm}"]
    secrets: [rclone.conf]
    volumes: ["${BACKUP_DIR:?set it to the directory of the backups}:/backups:ro"]
    restart: "no"
    deploy:
      mode: replicated-job
      labels:
        edgeswarm.schedule: "0 5 * * *"
      placement:
        constraints: ["node.hostname == ${BACKUP_NODE:?set it to the board that has the backups}"]

secrets:
  rclone.conf:
    external: true
