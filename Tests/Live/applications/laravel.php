<?php

// A Laravel application with password resets and a database queue. test_applications.py runs it.
// phpcs:disable PSR1 -- The whole application is one file.

declare(strict_types=1);

namespace App\Mail;

use Illuminate\{Contracts, Foundation, Mail\Mailable, Notifications\Notifiable};
use Illuminate\Support\Facades\{Artisan, DB, Mail, Password, Route};

require 'Illuminate/autoload.php';
require 'vendor/autoload.php';

final class User extends Foundation\Auth\User
{
    use Notifiable;
}

/** The mailable that the guide's settings name. Laravel inlines its CSS. */
final class Newsletter extends Mailable
{
    public function build(): void
    {
        $this->subject('Grüße')->markdown('news', ['link' => getenv('FOOTER_LINK')])
            ->attachData("tea,4\n", 'prices.csv', ['mime' => 'text/csv']);
    }
}

$app = new Foundation\Application(getcwd());
if (method_exists($app, 'dontMergeFrameworkConfiguration')) { // Debian omits those files.
    $app->dontMergeFrameworkConfiguration();
}
$app->singleton(Contracts\Console\Kernel::class, Foundation\Console\Kernel::class);
$app->singleton(Contracts\Debug\ExceptionHandler::class, Foundation\Exceptions\Handler::class);
$app->afterBootstrapping(Foundation\Bootstrap\LoadConfiguration::class, fn () => config([
    'app.key' => str_repeat('0', 32),
    'app.providers' => \Illuminate\Support\ServiceProvider::defaultProviders()->toArray(),
    'auth.defaults' => ['passwords' => 'users'],
    'auth.passwords.users' => ['provider' => 'users', 'table' => 'resets', 'expire' => 60],
    'auth.providers.users' => ['driver' => 'eloquent', 'model' => User::class],
    'cache' => ['default' => 'file', 'stores' => ['file' => ['driver' => 'file', 'path' => 'c']]],
    'database.default' => 'main',
    'database.connections.main' => ['driver' => 'sqlite', 'database' => 'db.sqlite'],
    'logging' => ['default' => 'main', 'channels' => ['main' => ['driver' => 'errorlog']]],
    'mail.from' => ['address' => 'shop@example.com', 'name' => 'Shop'],
    'mail.mailers.smtp' => [
        'transport' => 'smtp', 'host' => '127.0.0.1', 'port' => (int) getenv('SMTP_PORT'),
    ],
    'queue.default' => 'main',
    'queue.connections.main' => ['driver' => 'database', 'table' => 'jobs', 'queue' => 'mail'],
    'view' => ['paths' => ['views'], 'compiled' => 'bootstrap/cache'],
]));
$app->make(Contracts\Console\Kernel::class)->bootstrap();
Route::get('/reset/{token}', ['as' => 'password.reset', fn () => '']);

if ($argv[1] === 'send') {
    DB::unprepared('CREATE TABLE users (id INTEGER PRIMARY KEY, email);
        CREATE TABLE resets (email, token, created_at);
        CREATE TABLE jobs (id INTEGER PRIMARY KEY AUTOINCREMENT, queue, payload, attempts,
            reserved_at, available_at, created_at)');
    Mail::to([['name' => 'Ann Lee', 'email' => 'ann@example.com'], 'lea@example.com'])
        ->bcc('bob@example.com')->queue(new Newsletter());
    foreach (['ann', 'lea', 'dead'] as $name) {
        DB::table('users')->insert(['email' => "$name@example.com"]);
        Password::sendResetLink(['email' => "$name@example.com"]);
    }
} else {
    // Runs each waiting job once, whatever its pause, and prints the number of retries.
    $count = DB::table('jobs')->update(['available_at' => 0]);
    Artisan::call("queue:work --max-jobs=$count");
    echo DB::table('jobs')->count();
}
