package browser

import "testing"

// PhoneWidth is the viewport of a small phone.
const PhoneWidth = 400

// cutOff resolves to the visible texts that reach beyond the sides of the viewport, or of an element that hides its overflow.
const cutOff = `(() => {
	const out = document.documentElement.scrollWidth > innerWidth ? ['the page'] : [];
	const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), range = document.createRange();
	while (texts.nextNode()) {
		const text = texts.currentNode;
		range.selectNodeContents(text);
		const box = range.getBoundingClientRect();
		let [left, right, forReaders] = [0, innerWidth, false];
		for (let e = text.parentElement; e; e = e.parentElement) {
			const style = getComputedStyle(e), own = e.getBoundingClientRect();
			forReaders ||= style.clipPath !== 'none';
			if (style.overflowX !== 'visible' && own.width) [left, right] = [Math.max(left, own.left), Math.min(right, own.right)];
		}
		if (text.data.trim() && box.width && !forReaders && text.parentElement.checkVisibility() && (box.left < left - 1 || box.right > right + 1)) out.push(text.data);
	}
	return out.slice(0, 10);
})()`

// CutOff returns up to 10 texts that a reader could see in full only by scrolling sideways, or not at all.
func (p *Page) CutOff(t *testing.T) []string {
	t.Helper()
	return Eval[[]string](t, p, cutOff)
}
