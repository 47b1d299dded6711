name: Acceptance report
description: The result of ./dev acceptance on real boards, whether it has passed or not.
title: "Acceptance: "
body:
  - type: markdown
    attributes:
      value: |
        Thank you for trying edgeswarm on hardware. `docs/guide/start/install.md#test-your-boards` describes the test.
        Please name the models of your boards in the title.
  - type: textarea
    id: report
    attributes:
      label: Report
      description: Paste the content of `acceptance-report.md`. It has no addresses, names or keys.
    validations:
      required: true
  - type: textarea
    id: hardware
    attributes:
      label: Power, cooling and cards
      description: The test cannot see these.
      placeholder: Official 15 W supplies, closed cases without fans, SanDisk High Endurance 32 GB
  - type: dropdown
    id: laptop
    attributes:
      label: Laptop
      options: [Linux, macOS, WSL, Other]
  - type: textarea
    id: output
    attributes:
      label: Output of failed checks
      description: >-
        The lines that begin with `>` in your terminal help us most. They are not in the report,
        because they may have names and addresses, so read them first.
      render: text
