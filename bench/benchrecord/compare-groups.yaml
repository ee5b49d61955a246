# The Groups benchmark of make bench-compare. Old commits run it too, so it uses no newer key.
users: 500
conversations: [{members: 10, count: 200}, {members: 100, count: 10}]
rate: 200
warmup: 1s
duration: 5s
