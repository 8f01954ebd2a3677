/** A node that has the fault in its argument when it gets its first message. */
public class Faulty {
    static synchronized void handle(String fault) {
        if (fault.equals("crash")) fault.charAt(99); // crash
        if (fault.equals("deadlock")) new java.util.concurrent.Semaphore(0).acquireUninterruptibly(); // deadlock
        while (fault.equals("loop")); // loop
    }

    public static void main(String[] args) throws Exception {
        System.in.read();
        handle(args[0]);
    }
}
