package textfold

import (
	"testing"
	"unicode"

	"github.com/parleychat/parley/internal/test/testenv"
)

func TestFold(t *testing.T) {
	for text, want := range map[string]string{
		" Łukasz \u00a0Søren\n":    "lukasz soren",
		"O’Brien O'Brien O´Brien":  "obrien obrien obrien",
		"Jean‑Luc Anne-Marie":      "jean luc anne marie",
		"Đặng Þór Æsa Weiß Gal·la": "dang thor aesa weiss galla",
		"IŞIK İlkay Zoe\u0308":     "isik ilkay zoe",
		"𝐀𝐧𝐧 Ａｎｎ A\u00adn\u200bn":  "ann ann ann",
		"ΟΔΥΣΣΕΎΣ Ёлка":            "οδυσσευσ елка",
		"أَحْمَـد علی ٣":           "احمد علي 3",
		"שָׁלוֹם":                  "שלומ",
		"ｶﾞｸ ガク":                   "がく がく",
		"किरण น้อย 김민준":            "किरण น้อย 김민준",
		"❤\ufe0f":                  "❤",
	} {
		if got := Fold(text); got != want {
			t.Errorf("Fold(%q) = %q, want %q", text, got, want)
		}
	}
}

// A shard folds the query again that another shard has folded.
func TestFoldIsIdempotent(t *testing.T) {
	for r := range testenv.Size[rune](0x3400, 0x3400, unicode.MaxRune) {
		if once := Fold("a" + string(r) + "b"); Fold(once) != once {
			t.Errorf("%U folds to %q, and then to %q", r, once, Fold(once))
		}
	}
}
