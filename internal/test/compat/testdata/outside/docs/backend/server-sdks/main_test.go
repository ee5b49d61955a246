package main

// The group's creation is its first message.
func Example() {
	main()
	// Output: 2
}
