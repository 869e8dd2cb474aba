<?php

declare(strict_types=1);

namespace Quell;

/**
 * @internal The body of a call's requests. A campaign counts every check with `tag`, so only one
 * attempt at a time has it. The others send `uncounted_tag`, which is not counted.
 */
final class Body
{
    private readonly string $json;
    private readonly ?string $uncounted;
    /** The object ID of the curl handle that has sent the tag. */
    private ?int $holder = null;

    /** @param array<string, mixed> $fields */
    public function __construct(array $fields, bool $isCheck)
    {
        $fields = array_filter($fields, fn ($one) => $one !== null);
        $this->json = json_encode($fields, JSON_THROW_ON_ERROR);
        $renamed = array_diff_key($fields, ['tag' => 0]) + ['tag_links' => true];
        $this->uncounted = $isCheck && isset($fields['tag'])
            ? json_encode(['uncounted_tag' => $fields['tag']] + $renamed) : null;
    }

    /**
     * With a tag or with rivals, curl gets the body only once it has connected. It then also cannot
     * send that body again on its own.
     *
     * @param list<Transfer> $rivals If one has connected in the same instant, only it sends a body.
     * @return array<int, mixed>
     */
    public function curlOptions(array $rivals): array
    {
        if ($this->uncounted === null && !$rivals) {
            return [CURLOPT_POSTFIELDS => $this->json];
        }
        $size = max(strlen($this->json), strlen($this->uncounted ?? ''));
        [$text, $offset] = [null, 0];
        $read = function ($curl, $file, int $length) use ($rivals, $size, &$text, &$offset) {
            if (Transfer::firstThatHasSent($rivals)) {
                return '';
            }
            $this->holder ??= spl_object_id($curl);
            $counts = $this->uncounted === null || $this->holder === spl_object_id($curl);
            $text ??= str_pad($counts ? $this->json : $this->uncounted, $size);
            $offset += strlen($part = substr($text, $offset, $length));
            return $part;
        };
        return [CURLOPT_UPLOAD => true, CURLOPT_INFILESIZE => $size, CURLOPT_READFUNCTION => $read];
    }

    /** Call this for a transfer that is known to have counted nothing. */
    public function releaseTag(Transfer $transfer): void
    {
        if ($this->holder === spl_object_id($transfer->curl)) {
            $this->holder = null;
        }
    }
}
