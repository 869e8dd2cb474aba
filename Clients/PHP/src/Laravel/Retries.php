<?php

declare(strict_types=1);

namespace Quell\Laravel;

use Illuminate\Console\Events\CommandStarting;
use Illuminate\Contracts\Queue\Job;
use Illuminate\Mail\SendQueuedMailable;
use Illuminate\Notifications\SendQueuedNotifications;
use Illuminate\Queue\Jobs\SqsJob;
use Illuminate\Queue\MaxAttemptsExceededException;
use Quell\Mailer\Delivery;
use Quell\Mailer\NotSent;
use Quell\Mailer\Progress;

/**
 * @internal Retries queued mail for which the application has set no retries.
 *
 * Only the payload can lift Laravel's limit of one attempt, and the payload overrides the worker's
 * `--tries`, which is unknown when the job is queued. The payload therefore allows any number of
 * attempts, and this class applies the worker's limit or, if there is none, its own.
 */
final class Retries
{
    private const FIELD = 'quellRetries';
    /** With these pauses, a job waits for almost four days. */
    private const TRIES = 100;
    private const FIRST_PAUSE_SECONDS = 5;
    private const LONGEST_PAUSE_SECONDS = 3600;
    /** SQS hides a message for at most 12 hours after a worker has received it. */
    private const SQS_PAUSE_SECONDS = 11 * 3600;

    /** Null for Laravel's default of one attempt, and 0 for no limit. */
    private ?int $workerTries = null;
    private bool $workerHasBackoff = false;

    /**
     * @param array<string, mixed> $payload
     * @return array<string, mixed> The fields to change in the payload of a new job.
     */
    public static function payloadFields(?string $connection, mixed $queue, array $payload): array
    {
        $job = $payload['data']['commandName'] ?? null;
        $isMail = $job instanceof SendQueuedMailable
            || $job instanceof SendQueuedNotifications && in_array('mail', $job->channels ?? []);
        if (!$isMail || isset($payload['maxTries']) || isset($payload['retryUntil'])) {
            return [];
        }
        return Transports::canStopMail() ? ['maxTries' => 0, self::FIELD => true] : [];
    }

    /** Packages add worker commands under their own names. A job may call other commands. */
    public function readWorkerOptions(CommandStarting $event): void
    {
        $input = $event->input;
        // Laravel 9 has not yet matched the arguments with the command's options.
        $default = $input->hasOption('tries') ? $input->getOption('tries') : null;
        $isWorker = $default !== null || $event->command === 'queue:work'
            || $input->hasParameterOption(['--tries', '--backoff', '--delay']);
        if ($isWorker && Progress::$current === null) {
            $tries = (int) $input->getParameterOption('--tries', $default ?? 1);
            $isSet = $tries !== 1 || $input->hasParameterOption('--tries');
            $this->workerTries = $isSet ? $tries : null;
            $this->workerHasBackoff = (bool) $input->getParameterOption(['--backoff', '--delay']);
        }
    }

    /** A killed worker, or middleware that releases the job, uses up an attempt unnoticed. */
    public function beforeAttempt(Job $job): void
    {
        if (self::isOurs($job) && !$this->allowsAttempt($job->attempts())) {
            $text = "{$job->resolveName()} has been attempted too many times.";
            $job->fail(new MaxAttemptsExceededException($text));
        }
    }

    /** Without saved progress, each attempt would send the same copies and time out again. */
    public function afterTimeout(Job $job, SavedProgress $saved): void
    {
        $progress = $saved->progress;
        $canContinue = ($progress->earlier || $progress->added) && $saved->isSaved();
        $error = new MaxAttemptsExceededException("{$job->resolveName()} has timed out.");
        $this->failUnlessRetried($job, $error, $canContinue);
    }

    public function afterError(Job $job, \Throwable $error, SavedProgress $saved): void
    {
        $isTemporary = $error instanceof NotSent
            || $saved->progress->hasMail && Delivery::isTemporary($error);
        $this->failUnlessRetried($job, $error, $isTemporary && $saved->isSaved());
        if (!$job->isDeletedOrReleased() && $seconds = $this->pause($job, $error)) {
            $job->release($seconds);
        }
    }

    private static function isOurs(Job $job): bool
    {
        return isset($job->payload()[self::FIELD]);
    }

    private function allowsAttempt(int $number): bool
    {
        return $this->workerTries === 0 || $number <= ($this->workerTries ?? self::TRIES);
    }

    private function failUnlessRetried(Job $job, \Throwable $error, bool $isWorthRetrying): void
    {
        $isRetried = ($isWorthRetrying || $this->workerTries !== null)
            && $this->allowsAttempt($job->attempts() + 1);
        if (self::isOurs($job) && !$isRetried) {
            $job->fail($error);
        }
    }

    /** In seconds. Null leaves the pause to Laravel. */
    private function pause(Job $job, \Throwable $error): ?int
    {
        if ($error instanceof NotSent && $error->notBefore) {
            $seconds = max(1, $error->notBefore->getTimestamp() + 1 - time());
            return min($seconds, $job instanceof SqsJob ? self::SQS_PAUSE_SECONDS : $seconds);
        }
        $isSet = $this->workerTries !== null || $this->workerHasBackoff
            || isset($job->payload()['backoff']);
        if (!self::isOurs($job) || $isSet) {
            return null;
        }
        $doubled = self::FIRST_PAUSE_SECONDS * 2 ** ($job->attempts() - 1);
        return (int) min($doubled, self::LONGEST_PAUSE_SECONDS);
    }
}
