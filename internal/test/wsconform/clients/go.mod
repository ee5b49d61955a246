module github.com/parleychat/parley/internal/test/wsconform/clients

go 1.27.0

require (
	github.com/coder/websocket v1.8.17
	github.com/gorilla/websocket v1.5.3
)
