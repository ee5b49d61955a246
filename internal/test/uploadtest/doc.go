// Package uploadtest tests uploads with programs that are not Parley's: the stock tus client, and nginx.
package uploadtest
