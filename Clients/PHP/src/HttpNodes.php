<?php

declare(strict_types=1);

namespace Quell;

/**
 * @internal Sends a request to the nodes until one gives a usable response. The next node is called
 * when one fails or is slow, because a frozen process accepts connections and never responds. A
 * slow node keeps the whole deadline.
 */
final class HttpNodes implements Nodes
{
    /** For this long, a node that failed is tried last, and a timeout is remembered. */
    private const REST_SECONDS = 5;

    /** @var array<string, float> */
    private array $restingUntil;
    private float $stalledUntil = 0;
    /** Keeps the connections open between requests. */
    private readonly \CurlMultiHandle $transfers;

    /** @param array<int, mixed> $curlOptions */
    public function __construct(
        string $urls,
        #[\SensitiveParameter] private readonly string $key,
        private readonly array $curlOptions,
    ) {
        $list = preg_split('/[\s,]+/', $urls, flags: PREG_SPLIT_NO_EMPTY);
        if (!$list || preg_grep('~^https?://~', $list) !== $list) {
            throw new \InvalidArgumentException('pass `nodes` or set QUELL_NODES, with HTTP URLs');
        }
        if (!preg_match('/^[!-~]+$/D', $key)) {
            throw new \InvalidArgumentException('pass `key` or set QUELL_KEY');
        }
        $this->restingUntil = array_fill_keys($list, 0.0);
        $this->transfers = curl_multi_init();
    }

    public function post(
        string $path,
        array $body,
        float $seconds,
        \Closure $read,
        string $id = '',
        string $method = 'POST',
    ): mixed {
        $start = self::now();
        $json = json_encode(array_filter($body, fn ($one) => $one !== null), JSON_THROW_ON_ERROR);
        $urls = array_keys($this->restingUntil);
        shuffle($urls);
        $rests = fn (string $url): bool => $this->restingUntil[$url] > $start;
        usort($urls, fn ($a, $b) => $rests($a) <=> $rests($b));
        $request = fn (string $url): \CurlHandle
            => $this->request($method, rtrim($url, '/') . $path, $json, $id, $start + $seconds);
        [$causes, $refused, $codes] = [[], false, []];
        // Even the last node gets two such fractions of the time.
        foreach ($this->race($urls, $request, $seconds / (count($urls) + 1)) as $url => $curl) {
            try {
                $result = $read(self::response($curl, $method));
                $this->stalledUntil = 0;
                return $result;
            } catch (Refused $error) {
                $refused = true;
            } catch (Unavailable $error) {
                $this->restingUntil[$url] = self::now() + self::REST_SECONDS;
                $codes[] = $error->getCode();
            }
            $causes[] = "$url: {$error->getMessage()}";
        }
        // A refusal must come from every node that responded: one may not know a new topic yet.
        if ($refused && !in_array(CURLE_OK, $codes, true)) {
            throw new Refused(implode('; ', $causes));
        }
        $timedOut = in_array(CURLE_OPERATION_TIMEDOUT, $codes, true);
        $this->stalledUntil = $timedOut ? self::now() + self::REST_SECONDS : 0;
        $isRejected = $refused || in_array(Unavailable::REJECTED, $codes, true);
        throw new Unavailable(implode('; ', $causes), $isRejected ? Unavailable::REJECTED : 0);
    }

    public function isStalled(): bool
    {
        return self::now() < $this->stalledUntil;
    }

    private static function now(): float
    {
        return hrtime(true) / 1e9;
    }

    /**
     * Yields each transfer as it ends. The next one starts then, or after $patience seconds.
     *
     * @param list<string> $waiting
     * @param \Closure(string): \CurlHandle $request
     * @return \Generator<string, \CurlHandle>
     */
    private function race(array $waiting, \Closure $request, float $patience): \Generator
    {
        [$running, $nextStart] = [[], 0];
        try {
            while ($waiting || $running) {
                if ($waiting && self::now() >= $nextStart) {
                    $url = array_shift($waiting);
                    curl_multi_add_handle($this->transfers, $running[$url] = $request($url));
                    $nextStart = self::now() + $patience;
                }
                $status = curl_multi_exec($this->transfers, $active);
                if ($status !== CURLM_OK) {
                    throw new Unavailable(curl_multi_strerror($status));
                }
                if ($ended = curl_multi_info_read($this->transfers)) {
                    $url = array_search($ended['handle'], $running, true);
                    curl_multi_remove_handle($this->transfers, $ended['handle']);
                    unset($running[$url]);
                    $nextStart = 0;
                    yield $url => $ended['handle'];
                } else {
                    // curl returns sooner if a transfer makes progress or times out.
                    $pause = $waiting ? max(0.001, $nextStart - self::now()) : $patience;
                    curl_multi_select($this->transfers, $pause);
                }
            }
        } finally {
            foreach ($running as $url => $curl) {
                curl_multi_remove_handle($this->transfers, $curl);
                $this->restingUntil[$url] = self::now() + self::REST_SECONDS;
            }
        }
    }

    private function request(
        string $method,
        string $url,
        string $json,
        string $id,
        float $deadline,
    ): \CurlHandle {
        $curl = curl_init();
        if ($method !== 'GET') {
            curl_setopt($curl, CURLOPT_POSTFIELDS, $json);
        }
        curl_setopt_array($curl, [
            CURLOPT_URL => $url,
            CURLOPT_CUSTOMREQUEST => $method,
            CURLOPT_RETURNTRANSFER => true,
            CURLOPT_TIMEOUT_MS => max(1, (int) (($deadline - self::now()) * 1000)),
            CURLOPT_HTTPHEADER => [
                "Authorization: Bearer $this->key", 'Content-Type: application/json', 'Expect:',
                ...($id === '' ? [] : ['Idempotency-Key: ' . rawurlencode($id)]),
            ],
        ] + $this->curlOptions + [CURLOPT_NOSIGNAL => true, CURLOPT_PROXY => '']);
        return $curl;
    }

    /** @return array<mixed> */
    private static function response(\CurlHandle $curl, string $method): array
    {
        if (curl_errno($curl) !== CURLE_OK) {
            throw new Unavailable(curl_error($curl), curl_errno($curl));
        }
        $status = curl_getinfo($curl, CURLINFO_RESPONSE_CODE);
        $response = (array) json_decode((string) curl_multi_getcontent($curl), true);
        if ($status === 200) {
            return $response;
        }
        $detail = $response['detail'] ?? null;
        $cause = "status $status" . (is_string($detail) ? " $detail" : '');
        if ($status >= 500 || $status === 408 || $status === 429) {
            throw new Unavailable($cause);
        }
        // Ends the request: a node that lacks the newer opt-out would report a sign-up.
        if ($status === 409 && is_string($detail) && $method === 'PUT') {
            throw new Conflict($cause);
        }
        // A 404 without a node's problem document comes from a proxy that has no route.
        throw $status === 404 && !is_string($detail)
            ? new Unavailable($cause, Unavailable::REJECTED) : new Refused($cause);
    }
}
