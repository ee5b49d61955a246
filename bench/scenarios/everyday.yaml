# People who type one message at a time in an app on the TypeScript SDK. Run it with --tls.
# Three quarters of the messages are direct. Most groups have fewer than 50 members, so
# their members get each other's receipts.
users: 4000
session: 30m
conversations:
  - {members: 2, count: 8000}
  - {members: 4, count: 500}
  - {members: 8, count: 200}
  - {members: 20, count: 50}
  - {members: 40, count: 10}
  - {members: 150, count: 1}
rate: 150
sdk: {typing: 2s, read_after: 2s}
sizes: [40, 60, 100, 200, 1000]
ciphertext: 0.5
files: {share: 0.01, sizes: [200000], fetched: 1}
warmup: 6s
duration: 30s
