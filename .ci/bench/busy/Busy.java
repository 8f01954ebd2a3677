import java.nio.channels.Selector;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** Does the kind of work that the argument names, and prints how long it took. */
public class Busy {
    static volatile Object sink;

    static void handovers() throws Exception {
        ExecutorService worker = Executors.newSingleThreadExecutor();
        for (int i = 0; i < 25_000; i++) worker.submit(() -> {}).get();
        worker.shutdown();
    }

    static void clock() {
        long sum = 0;
        for (int i = 0; i < 2_000_000; i++) sum += System.currentTimeMillis() + System.nanoTime();
        sink = sum;
    }

    static void loop() throws Exception {
        Selector selector = Selector.open();
        for (int i = 0; i < 500_000; i++) selector.selectNow();
    }

    static void allocate(int count, int size) {
        for (int i = 0; i < count; i++) sink = new byte[size];
    }

    public static void main(String[] args) throws Exception {
        long start = System.nanoTime();
        switch (args[0]) {
            case "handovers" -> handovers();
            case "clock" -> clock();
            case "loop" -> loop();
            case "small" -> allocate(10_000_000, 64);
            case "large" -> allocate(100, 16 << 20);
            default -> throw new IllegalArgumentException(args[0]);
        }
        System.out.println((System.nanoTime() - start) / 1e9);
    }
}
