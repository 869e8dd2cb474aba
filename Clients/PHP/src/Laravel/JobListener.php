<?php

declare(strict_types=1);

namespace Quell\Laravel;

use Illuminate\Contracts\Foundation\Application;
use Illuminate\Mail\SendQueuedMailable;
use Illuminate\Notifications\SendQueuedNotifications;
use Illuminate\Queue\Events\JobExceptionOccurred;
use Illuminate\Queue\Events\JobProcessed;
use Illuminate\Queue\Events\JobProcessing;
use Illuminate\Queue\Events\JobTimedOut;
use Illuminate\Queue\Jobs\SyncJob;
use Quell\Mailer\Progress;

/** @internal Gives each queued job its saved progress, and passes its failures to Retries. */
final class JobListener
{
    private const DELIVERY_JOBS = [SendQueuedMailable::class, SendQueuedNotifications::class];

    public readonly Retries $retries;
    private ?SavedProgress $saved = null;

    public function __construct(private readonly Application $app)
    {
        $this->retries = new Retries();
    }

    /** A synchronous job has no retries of its own, and belongs to the job that runs it. */
    public function start(JobProcessing $event): void
    {
        if ($event->job instanceof SyncJob || !$id = $event->job->uuid()) {
            return;
        }
        $class = $event->job->payload()['data']['commandName'] ?? null;
        $this->saved = new SavedProgress($this->app, $id, in_array($class, self::DELIVERY_JOBS));
        Progress::$current = $this->saved->progress;
        $this->retries->beforeAttempt($event->job);
    }

    public function timeOut(JobTimedOut $event): void
    {
        if ($this->saved) {
            $this->retries->afterTimeout($event->job, $this->saved);
        }
    }

    public function finish(JobProcessed|JobExceptionOccurred $event): void
    {
        if ($event->job instanceof SyncJob || !$saved = $this->saved) {
            return;
        }
        [$this->saved, Progress::$current] = [null, null];
        // Middleware such as ThrottlesExceptions catches the error and releases the job.
        if (isset($event->exception) || $event->job->isReleased() || $event->job->hasFailed()) {
            $saved->saveAgain();
        } else {
            $saved->delete();
        }
        if (isset($event->exception)) {
            $this->retries->afterError($event->job, $event->exception, $saved);
        }
    }
}
