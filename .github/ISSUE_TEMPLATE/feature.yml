name: Feature request
description: Something that you cannot do with Parley.
labels: [enhancement]
body:
  - type: textarea
    id: problem
    attributes:
      label: Problem
      description: What are you building, and what is missing?
    validations: {required: true}
  - type: textarea
    id: proposal
    attributes:
      label: Proposal
      description: How could it work, and what do you do instead today?
