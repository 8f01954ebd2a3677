// Matches text as the search of the dashboard does: by words, whatever their case and accents.

const compareLetters = new Intl.Collator("en", { sensitivity: "base" }).compare;
const PLAIN_LETTERS = [..."abcdefghijklmnopqrstuvwxyz", "ae", "oe", "ss"];
const plainLetters = new Map();

/** Returns the ASCII letters that sort like `letter`, such as o for ø. */
function toPlain(letter) {
  if (!plainLetters.has(letter)) plainLetters.set(letter, PLAIN_LETTERS.find((plain) => compareLetters(plain, letter) === 0) ?? letter);
  return plainLetters.get(letter);
}

const fold = (text) =>
  text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase().replace(/[‘’ʼ]/g, "'").replace(/(?![a-z])\p{Script=Latin}/gu, toPlain);

/** Returns a function that says whether a text has all words of `query`. */
function matcher(query) {
  const words = fold(query).split(/[\s…]+/);
  return (text) => {
    const folded = fold(text);
    return words.every((word) => folded.includes(word));
  };
}
