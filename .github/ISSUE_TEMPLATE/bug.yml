name: Bug report
description: edgeswarm does something wrong, or the guide has led you into a dead end.
body:
  - type: markdown
    attributes:
      value: Do not describe a vulnerability here. `SECURITY.md` says how to report one in private.
  - type: textarea
    id: steps
    attributes:
      label: What did you do?
      description: The commands, and the part of your Compose file that matters. Replace passwords and tokens.
    validations:
      required: true
  - type: textarea
    id: result
    attributes:
      label: What happened, and what did you expect?
      description: Paste the error, and the output of `edgeswarm status`.
    validations:
      required: true
  - type: dropdown
    id: harm
    attributes:
      label: Has it cost you data, or stopped a service?
      options: [Neither, A service was down, Data was lost or changed]
  - type: input
    id: version
    attributes:
      label: Version
      description: The output of `edgeswarm version`.
    validations:
      required: true
  - type: input
    id: boards
    attributes:
      label: Boards
      placeholder: Three Pi 4 with 2 GB, Raspberry Pi OS 13 (64-bit), on Wi-Fi
  - type: textarea
    id: report
    attributes:
      label: Report of the board
      description: >-
        Run `sudo edgeswarm doctor --report` on the board that has the fault, and attach `edgeswarm-report.txt`.
        The file has no secrets, but it has names and addresses, so read it first.
