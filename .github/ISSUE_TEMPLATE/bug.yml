name: Bug report
description: Something fails, or differs from the manual.
labels: [bug]
body:
  - type: input
    id: version
    attributes:
      label: Version
      description: The output of `parley version`, and the name and version of the SDK if you use one.
    validations: {required: true}
  - type: textarea
    id: steps
    attributes:
      label: Steps and result
      description: What did you do, what happened, and what did you expect?
    validations: {required: true}
  - type: textarea
    id: deployment
    attributes:
      label: Deployment
      description: The operating system, the number of nodes and gateways, and any proxy in front of them.
  - type: textarea
    id: logs
    attributes:
      label: Configuration and logs
      description: Remove tokens, keys and personal data first.
      render: text
