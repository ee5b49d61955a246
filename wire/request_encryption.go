package wire

// checkEncryption checks the shape of the requests about end-to-end encryption, and counts them.
func (r *Request) checkEncryption() (bodies int, err error) {
	note := func(e error) {
		bodies++
		err = either(err, e)
	}
	if b := r.PublishKeys; b != nil {
		note(checkLength(len(b.OneTime)))
	}
	if b := r.ClaimKeys; b != nil {
		note(either(checkConversation(b.Conversation), checkLength(len(b.Devices))))
		for _, d := range b.Devices {
			err = either(err, either(checkText(d.User), checkDevice(d.Device)))
		}
	}
	if b := r.Group; b != nil {
		note(checkConversation(b.Conversation))
	}
	if b := r.Commit; b != nil {
		note(either(checkConversation(b.Conversation), checkLength(max(len(b.Add), len(b.Remove)))))
	}
	if b := r.GroupLog; b != nil {
		note(checkConversation(b.Conversation))
	}
	return bodies, err
}
