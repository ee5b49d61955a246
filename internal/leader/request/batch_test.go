package request

import "testing"

func TestBatchHoldsOnePageWhileAShardIsSlow(t *testing.T) {
	results, end := make([][]byte, batchMax), batchMax
	for i := batchMax - 1; i > 0; i-- { // the first read's shard has not answered
		results[i] = make([]byte, pageBytesMax/2)
		end = trimToPage(results, end)
		held := 0
		for _, r := range results {
			held += len(r)
		}
		if held > pageBytesMax {
			t.Fatalf("%d bytes are held after read %d", held, i)
		}
	}
	if end != 3 {
		t.Errorf("%d results are kept, want 3", end)
	}
	results[0] = make([]byte, 2*pageBytesMax)
	end = trimToPage(results, end)
	if end != 1 {
		t.Errorf("%d results are kept beside a large first one, want only that", end)
	}
}
