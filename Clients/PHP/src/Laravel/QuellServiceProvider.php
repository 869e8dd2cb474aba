<?php

declare(strict_types=1);

namespace Quell\Laravel;

use Illuminate\Console\Events\CommandStarting;
use Illuminate\Mail\Events\MessageSending;
use Illuminate\Mail\Mailable;
use Illuminate\Mail\MailManager;
use Illuminate\Queue\Events\JobExceptionOccurred;
use Illuminate\Queue\Events\JobProcessed;
use Illuminate\Queue\Events\JobProcessing;
use Illuminate\Queue\Events\JobTimedOut;
use Illuminate\Queue\Queue;
use Illuminate\Support\ServiceProvider;

/** Puts Quell in front of the application's mailers, and follows the jobs that send mail. */
final class QuellServiceProvider extends ServiceProvider
{
    private static ?\Closure $viewData = null;

    public function register(): void
    {
        $transports = new Transports($this->app);
        $this->app['events']->listen(MessageSending::class, $transports->noteBuilder(...));
        $this->app->extend('mail.manager', function (object $mail) use ($transports): object {
            self::nameMailables();
            if ($mail::class === MailManager::class) {
                $mail = new CheckingMailManager($mail, $transports);
            } else {
                $transports->reportOtherManager($mail::class);
            }
            $mail->extend('quell', fn (array $config) => $transports->forQuellMailer(
                $mail->mailer($config['mailer'])->getSymfonyTransport(),
                $config,
            ));
            return $mail;
        });
    }

    public function boot(): void
    {
        $jobs = new JobListener($this->app);
        $events = $this->app['events'];
        $events->listen(CommandStarting::class, $jobs->retries->readWorkerOptions(...));
        $events->listen(JobProcessing::class, $jobs->start(...));
        $events->listen(JobTimedOut::class, $jobs->timeOut(...));
        $events->listen([JobProcessed::class, JobExceptionOccurred::class], $jobs->finish(...));
        Queue::createPayloadUsing(Retries::payloadFields(...));
    }

    /** Laravel 10 does not tell listeners which mailable built a message. */
    private static function nameMailables(): void
    {
        $earlier = Mailable::$viewDataCallback;
        if ($earlier === null || $earlier !== self::$viewData) {
            self::$viewData = static fn (Mailable $one): array
                => ['__laravel_mailable' => $one::class] + ($earlier ? $earlier($one) : []);
            Mailable::buildViewDataUsing(self::$viewData);
        }
    }
}
