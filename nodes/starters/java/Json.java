import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;

/**
 * Reads and writes JSON, so that the node needs no library. Values are Map, List, String, Boolean,
 * null, Long for integers, and BigDecimal for all other numbers.
 */
final class Json {
    private final String text;
    private int at = 0;

    private Json(String text) {
        this.text = text;
    }

    /** Parses one value. The text must be valid JSON, as every line from the harness is. */
    static Object parse(String text) {
        return new Json(text).readValue();
    }

    /** Formats a value on one line, using only ASCII characters. */
    static String write(Object value) {
        if (value instanceof Map) {
            StringJoiner fields = new StringJoiner(",", "{", "}");
            ((Map<?, ?>) value).forEach((k, v) -> fields.add(quote(k.toString()) + ":" + write(v)));
            return fields.toString();
        }
        if (value instanceof Collection) {
            StringJoiner items = new StringJoiner(",", "[", "]");
            ((Collection<?>) value).forEach(item -> items.add(write(item)));
            return items.toString();
        }
        return value instanceof String ? quote((String) value) : String.valueOf(value);
    }

    private static String quote(String string) {
        StringBuilder quoted = new StringBuilder("\"");
        for (char c : string.toCharArray()) {
            if (c < ' ' || c > '~') {
                quoted.append("\\u").append(Integer.toHexString(0x10000 | c).substring(1));
            } else {
                quoted.append(c == '"' || c == '\\' ? "\\" : "").append(c);
            }
        }
        return quoted.append('"').toString();
    }

    private Object readValue() {
        if (accept('{')) {
            Map<String, Object> fields = new LinkedHashMap<>();
            while (!accept('}')) {
                String key = (String) readValue();
                accept(':');
                fields.put(key, readValue());
                accept(',');
            }
            return fields;
        }
        if (accept('[')) {
            List<Object> items = new ArrayList<>();
            while (!accept(']')) {
                items.add(readValue());
                accept(',');
            }
            return items;
        }
        return accept('"') ? readString() : readLiteral();
    }

    private String readString() {
        StringBuilder string = new StringBuilder();
        for (char c; (c = text.charAt(at++)) != '"'; string.append(c)) {
            if (c == '\\' && text.charAt(at) == 'u') {
                c = (char) Integer.parseInt(text.substring(at + 1, at + 5), 16);
                at += 5;
            } else if (c == '\\') {
                c = "\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(text.charAt(at++)));
            }
        }
        return string.toString();
    }

    private Object readLiteral() {
        int start = at;
        while (at < text.length() && ",]} \t\r\n".indexOf(text.charAt(at)) < 0) {
            at++;
        }
        String word = text.substring(start, at);
        if (Character.isLetter(word.charAt(0))) {
            return word.equals("null") ? null : Boolean.valueOf(word);
        }
        try {
            return Long.valueOf(word);
        } catch (NumberFormatException notALong) {
            return new BigDecimal(word);
        }
    }

    /** Skips white space, and then the character `expected` if it comes next. */
    private boolean accept(char expected) {
        while (Character.isWhitespace(text.charAt(at))) {
            at++;
        }
        boolean isNext = text.charAt(at) == expected;
        at += isNext ? 1 : 0;
        return isNext;
    }
}
