# The Peak benchmark of make bench-compare. Old commits run it too, so it uses no newer key.
users: 200
conversations: [{members: 2, count: 2000}]
in_flight: 32
warmup: 1s
duration: 5s
