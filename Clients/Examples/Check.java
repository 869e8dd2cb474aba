// Reads addresses from standard input, and prints send, drop, later or unknown for each.
// Docs/sending/clients.md explains how to use `decide` in your own program.

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.net.URI;
import java.net.http.*;
import java.util.*;
import java.util.concurrent.*;

public class Check {
    enum Next { send, drop, later, unknown }
    record Reply(String node, HttpResponse<byte[]> response, Throwable error) { }

    static final HttpClient HTTP = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    static final ObjectMapper JSON = new ObjectMapper();
    static final List<String> NODES = List.of(System.getenv("QUELL_NODES").split(" "));
    static volatile int first;

    static List<Next> read(Reply reply, List<String> addresses) throws IOException {
        if (reply.error != null) throw new IOException(reply.error);
        var words = new ArrayList<Next>();
        var named = new ArrayList<String>();
        for (var one : JSON.readTree(reply.response.body()).path("results")) {
            var decision = one.path("decision").asText();
            named.add(one.path("address").asText());
            words.add(one.hasNonNull("not_before") ? Next.later
                : decision.equals("allow") ? Next.send : decision.equals("deny") ? Next.drop : Next.unknown);
        }
        if (reply.response.statusCode() == 200 && named.equals(addresses)) return words;
        throw new IOException("no answer, status " + reply.response.statusCode());
    }

    static List<Next> race(List<String> addresses, String stream, String topic) throws Exception {
        var body = JSON.writeValueAsBytes(Map.of("stream", stream, "topic", topic, "addresses", addresses));
        var found = new ArrayList<>(Collections.nCopies(addresses.size(), Next.unknown));
        var replies = new LinkedBlockingQueue<Reply>();
        var asked = new ArrayList<Future<?>>();
        var began = System.nanoTime();
        for (int at = first, heard = 0; found.contains(Next.unknown) && heard < NODES.size() && System.nanoTime() - began < 5e9; ) {
            if (asked.size() < NODES.size()) {
                var node = NODES.get(at++ % NODES.size());
                var call = HTTP.sendAsync(HttpRequest.newBuilder(URI.create(node + "/v1/check"))
                    .headers("Authorization", "Bearer " + System.getenv("QUELL_KEY"), "Content-Type", "application/json")
                    .POST(HttpRequest.BodyPublishers.ofByteArray(body)).build(), HttpResponse.BodyHandlers.ofByteArray());
                call.whenComplete((response, error) -> replies.add(new Reply(node, response, error)));
                asked.add(call);
            }
            var reply = replies.poll(250, TimeUnit.MILLISECONDS);
            if (reply == null) continue;
            heard++;
            try {
                var words = read(reply, addresses);
                for (int i = 0; i < words.size(); i++) if (found.get(i) == Next.unknown) found.set(i, words.get(i));
                first = NODES.indexOf(reply.node);
            } catch (IOException error) { System.err.println(reply.node + ": " + error); }
        }
        asked.forEach(call -> call.cancel(true));
        return found;
    }

    static Map<Next, List<String>> decide(List<String> people, String stream, String topic) throws Exception {
        var lists = new EnumMap<Next, List<String>>(Next.class);
        for (var next : Next.values()) lists.put(next, new ArrayList<>());
        for (int at = 0; at < people.size(); at += 500) {
            var words = race(people.subList(at, Math.min(at + 500, people.size())), stream, topic);
            for (int i = 0; i < words.size(); i++) lists.get(words.get(i)).add(people.get(at + i));
        }
        return lists;
    }

    public static void main(String[] arguments) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in, "UTF-8"));
        var output = new PrintStream(System.out, true, "UTF-8");
        for (String line; (line = input.readLine()) != null; )
            decide(List.of(line.split(" ")), "marketing", "news")
                .forEach((next, people) -> people.forEach(address -> output.println(next + " " + address)));
    }
}
