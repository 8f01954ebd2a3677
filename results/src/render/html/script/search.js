// Matches text as the search of the dashboard does: by words, whatever their case and accents.

const fold = (text) => text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();

/** Returns a function that says whether a text has all words of `query`. */
function matcher(query) {
  const words = fold(query).split(/[\s…]+/);
  return (text) => {
    const folded = fold(text);
    return words.every((word) => folded.includes(word));
  };
}
