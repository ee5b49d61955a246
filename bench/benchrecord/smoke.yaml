# In a smoke run, this replaces the built-in scenarios.
users: 100
connected: 0.5
session: 30m
conversations:
  - {members: 2, count: 200}
rate: 100
warmup: 200ms
duration: 1s
