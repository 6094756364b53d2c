package ottla;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.math.BigInteger;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class JsonTest {
    @Test
    void everyCharacterComesBackAsItWasWritten() {
        StringBuilder all = new StringBuilder();
        for (int c = 0; c <= Character.MAX_VALUE; c++) {
            all.append((char) c);
        }
        assertEquals(Map.of(all.toString(), all.toString()), Json.read(Json.write(Map.of(all, all))));
    }

    @Test
    void readsWhatOtherLibrariesWrite() {
        String text = " {\n\t\"a\" : [ true , false , null , { } , [ ] ] , \"b\" : \"\\/\\b\\f\\n\\r\\t\\u00E9\\ud83d\\ude00\" }\r\n";
        assertEquals(Map.of("a", Arrays.asList(true, false, null, Map.of(), List.of()), "b", "/\b\f\n\r\té😀"), Json.read(text));
    }

    @Test
    void wholeNumbersAreNeverRounded() {
        assertEquals(List.of(-2147483648, 2147483648L, 9007199254740993L, new BigInteger("9223372036854775808"), 1.5, -2e3),
                Json.read("[-2147483648,2147483648,9007199254740993,9223372036854775808,1.5,-2E+3]"));
    }

    @Test
    void refusesWhatHasNoFormInJson() {
        String message = assertThrows(IllegalArgumentException.class, () -> Json.write(Map.of("at", new Object()))).getMessage();
        assertTrue(message.contains("java.lang.Object"), message);
        assertThrows(IllegalArgumentException.class, () -> Json.write(List.of(Double.NaN)));
    }
}
