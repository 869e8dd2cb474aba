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

    /** @var list<Endpoint> */
    private readonly array $nodes;
    private float $stalledUntil = 0;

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
        $this->nodes = array_map(fn ($url) => new Endpoint($url), [...array_unique($list)]);
    }

    public function post(
        string $path,
        array $body,
        float $seconds,
        \Closure $read,
        string $id = '',
        string $method = 'POST',
        bool $failsOpen = false,
    ): mixed {
        $start = Race::now();
        $isCheck = in_array($path, ['/v1/check', '/v1/prepare'], true);
        $sent = new Body($body, $isCheck);
        $nodes = $this->nodes;
        shuffle($nodes);
        usort($nodes, fn ($a, $b) => ($a->restingUntil > $start) <=> ($b->restingUntil > $start));
        $race = new Race(
            $nodes,
            fn (Transfer $one) => $this->configure($one, $method, $path, $sent, $id),
            $seconds,
            // Even the last node gets two such fractions of the time.
            $seconds / (count($nodes) + 1),
            $isCheck || $id !== '' || $method === 'GET',
            $failsOpen,
        );
        [$causes, $refused, $codes] = [[], false, []];
        try {
            while ($transfer = $race->next()) {
                $decisions = [];
                try {
                    $response = self::response($transfer->curl, $method);
                    $decisions = array_column((array) ($response['results'] ?? []), 'decision');
                    $result = $read($response);
                    $this->stalledUntil = 0;
                    $race->succeed($transfer, in_array('allow', $decisions, true));
                    return $result;
                } catch (Refused $error) {
                    $refused = true;
                } catch (Unavailable $error) {
                    $transfer->node->restingUntil = Race::now() + self::REST_SECONDS;
                    $codes[] = $error->getCode();
                }
                $causes[] = "{$transfer->node->url}: {$error->getMessage()}";
                self::noteFailure($transfer, $decisions, $sent);
                if ($refused || in_array(Unavailable::REJECTED, $codes, true)) {
                    $race->failsOpen = false;
                }
            }
        } finally {
            foreach ($race->stop() as $slow) {
                $slow->node->restingUntil = Race::now() + self::REST_SECONDS;
                $causes[] = "{$slow->node->url}: timed out";
                $codes[] = CURLE_OPERATION_TIMEDOUT;
            }
        }
        $race->fail();
        $text = implode('; ', array_unique($causes));
        // A refusal must come from every node that responded: one may not know a new topic yet.
        if ($refused && !in_array(CURLE_OK, $codes, true)) {
            throw new Refused($text);
        }
        $timedOut = in_array(CURLE_OPERATION_TIMEDOUT, $codes, true);
        $this->stalledUntil = $timedOut ? Race::now() + self::REST_SECONDS : 0;
        $isRejected = $refused || in_array(Unavailable::REJECTED, $codes, true);
        throw new Unavailable($text, $isRejected ? Unavailable::REJECTED : 0);
    }

    public function isStalled(): bool
    {
        return Race::now() < $this->stalledUntil;
    }

    /** @param list<mixed> $decisions */
    private static function noteFailure(Transfer $transfer, array $decisions, Body $body): void
    {
        $status = $transfer->status();
        $isRefusal = $status >= 300 && $status < 500;
        $transfer->isSpent = $transfer->isSpent || $isRefusal;
        $transfer->isUndecided = $status === 503 || in_array('unknown', $decisions, true);
        $transfer->node->needsRenewal = $transfer->node->needsRenewal || $transfer->isUndecided;
        // A gateway can return 500, 502 or 504 for a request that a node has counted.
        if (($isRefusal || $transfer->isUndecided) && !in_array('allow', $decisions, true)) {
            $body->releaseTag($transfer);
        }
    }

    private function configure(
        Transfer $transfer,
        string $method,
        string $path,
        Body $body,
        string $id,
    ): void {
        $content = $method === 'GET' ? [] : $body->curlOptions($transfer->rivals);
        curl_setopt_array($transfer->curl, $content + [
            CURLOPT_URL => rtrim($transfer->node->url, '/') . $path,
            CURLOPT_CUSTOMREQUEST => $method,
            CURLOPT_RETURNTRANSFER => true,
            // Race keeps the deadline. After a pause, curl would discard a waiting response.
            CURLOPT_TIMEOUT_MS => 0,
            CURLOPT_HTTPHEADER => [
                "Authorization: Bearer $this->key", 'Content-Type: application/json', 'Expect:',
                ...($id === '' ? [] : ['Idempotency-Key: ' . rawurlencode($id)]),
            ],
        ] + $this->curlOptions + [
            CURLOPT_NOSIGNAL => true,
            CURLOPT_PROXY => '',
            CURLOPT_SHARE => $transfer->pool,
            CURLOPT_FRESH_CONNECT => $transfer->isRenewal,
            CURLOPT_RESOLVE => count($transfer->order) > 1
                ? [$transfer->node->resolvedTo($transfer->order)] : [],
            // Otherwise every renewal would return to the same address.
            CURLOPT_DNS_SHUFFLE_ADDRESSES
                => $transfer->isRenewal && !$transfer->isRepeat && !$transfer->order,
        ]);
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
